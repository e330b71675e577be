# A drop-in for the public RabbitMQ image: the same user, paths and entry point.
ARG PARENT
FROM ${PARENT}
# Debian's package makes the user with a number of its own choice, and a cookie that all containers would share.
RUN groupmod --non-unique --gid 999 rabbitmq \
 && usermod --non-unique --uid 999 --gid 999 rabbitmq \
 && rm -rf /var/lib/rabbitmq /var/log/rabbitmq /etc/rabbitmq \
 && install -d -m 1777 -o rabbitmq -g rabbitmq /var/lib/rabbitmq /var/log/rabbitmq /etc/rabbitmq /etc/rabbitmq/conf.d \
 && ln -s /usr/lib/rabbitmq/lib/rabbitmq_server-* /opt/rabbitmq
COPY docker/docker-entrypoint.sh /usr/local/bin/
# These are RabbitMQ's own programs. Debian's wrappers in /usr/sbin change the user, and log to files.
ENV PATH=/opt/rabbitmq/sbin:$PATH \
    RABBITMQ_HOME=/opt/rabbitmq \
    HOME=/var/lib/rabbitmq \
    RUNNING_UNDER_SYSTEMD=true \
    LANG=C.UTF-8
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["rabbitmq-server"]
