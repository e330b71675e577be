# The Python packages of the project's own programs. The parent has Python: Debian's, or the public image's.
ARG PARENT
FROM ${PARENT} AS assembled
COPY site-packages/ /opt/console/
RUN python3 -m compileall -q -j 0 /opt/console

FROM ${PARENT}
RUN groupadd --gid 1000 appuser \
 && useradd --uid 1000 --gid 1000 --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin appuser
COPY --from=assembled /opt/console/ /opt/console/
ENV PYTHONPATH=/opt/console \
    PYTHONUNBUFFERED=1 \
    PYTHONDONTWRITEBYTECODE=1 \
    MALLOC_ARENA_MAX=2 \
    LANG=C.UTF-8
WORKDIR /opt/console
EXPOSE 8080
CMD ["python3", "-m", "messaging.console"]
