"""Previews a change with the policies, and reports it.

With SHARED_BACKEND, the preview compares with the stack's state. Without it, or if that backend has no such
stack, the working tree and its base are both planned from nothing, and the plans are compared.
"""

import os
import shutil
from contextlib import ExitStack, suppress
from pathlib import Path
from subprocess import CompletedProcess

from messaging.config.sources import SITE_FILE
from messaging.docker.engine_ping import stand_in
from messaging.errors import CommandError
from messaging.operations import policy_copy
from messaging.operations.ci import checkouts
from messaging.operations.ci.job import Job, Report, output_of, reported
from messaging.report import presumed, sources
from messaging.report.redact import Redactor
from messaging.stack.project import StackFiles
from messaging.stack.state_file import find_project
from messaging.texts.text import read_bytes
from messaging.workspace.stack_files import file_name, short_name

_PACK = "PULUMI_OPTION_POLICY_PACK"
_LEVELS = "PULUMI_OPTION_POLICY_PACK_CONFIG"
_EMPTY_PLAN = '{"summaryEvent": {"result": "succeeded"}}'
_WITHOUT_SITE = (
    "This checkout has no .site.yaml. If the stack runs local images or has an advertised host from there, "
    "put them into the stack's file (docs/reference/configuration.md#what-the-machine-decides), "
    "or name that file in SITE_FILE."
)


def check(folder: Path, stack: str, base: str) -> Report:
    """Report what the project around a folder changes in a stack since it left `base`."""

    def review(job: Job) -> Report:
        with ExitStack() as running:
            # A runner's own Docker engine has nothing to do with the stack's, but the plugin pings one.
            engine = job.environment.get("PREVIEW_DOCKER_HOST") or running.enter_context(stand_in())
            job.environment |= {"DOCKER_HOST": engine, "PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"}
            return _Review(job, checkouts.make(job, find_project(folder), base)).report()

    failure = f"<!-- messaging preview-report {stack} -->\n## Preview of `{stack}`: ❌ could not be previewed"
    return reported(stack, review, failure)


class _Review:
    """The previews of one change. Each adds its events or a note to the options of the report."""

    def __init__(self, job: Job, folders: checkouts.Checkouts) -> None:
        self._job = job
        self._base = folders.base
        self._branch = folders.branch
        self._stack = short_name(job.stack)
        self._backend = job.environment.get("SHARED_BACKEND", "")
        self._committed: dict[Path, bytes] = {}
        self._options = [
            f"--before={self._base}",
            f"--after={self._branch}",
            f"--base-name={folders.base_name}",
        ]

    def report(self) -> Report:
        """Run all previews that the change needs."""
        if not any(map(policy_copy.has_pack, (self._base, self._branch))):
            self._lend_policies()
        if self._backend and not self._is_in_backend():
            self._backend = ""
            self._note("The shared backend has no stack of this name, so plans are compared.")
        has_base_plan = False
        if not self._backend:
            has_base_plan = self._plan_base()
            self._create_stack(self._branch)
        ended = self._preview(self._branch, "branch").returncode
        if ended and self._backend and not (self._branch / SITE_FILE).exists():
            self._note(_WITHOUT_SITE)
        self._judge_by_base()
        if has_base_plan and not ended:
            self._preview_on_base()
        for file, content in self._committed.items():  # the report compares the secrets as they are in git
            file.write_bytes(content)
        return self._job.report(self._events("branch"), ended, *self._options)

    def _lend_policies(self) -> None:
        """Check a program that has no pack with the package's."""
        pack = policy_copy.write(self._job.scratch)
        levels = "dev" if {self._levels(self._base), self._levels(self._branch)} == {"dev"} else "prod"
        if _PACK not in self._job.environment:
            self._job.environment |= {_PACK: str(pack), _LEVELS: str(pack / f"{levels}.json")}

    def _is_in_backend(self) -> bool:
        selected = self._pulumi(self._branch, "stack", "select")
        if "no stack named" in selected.stderr:
            return False
        output_of(selected)
        return True

    def _plan_base(self) -> bool:
        """Plan the base; return whether its preview reached its end.

        A stack may need no file, so it counts as new only if the base cannot be planned without one.
        """
        file = self._base / file_name(self._stack)
        gets_file = not file.exists() and (self._branch / file.name).exists()
        self._events("base").touch()
        self._options.append(f"--base={self._events('base')}")
        with suppress(CommandError):
            self._create_stack(self._base)
            if '"summaryEvent"' in self._preview(self._base, "base").stdout:
                return True
        if gets_file:
            file.unlink(missing_ok=True)  # Pulumi has written one, as if the base had the stack
            self._events("base").write_text(_EMPTY_PLAN, encoding="utf-8")
            self._note(
                f"The stack {self._stack} is new in this branch, so it is compared with an empty plan."
            )
            return False
        reason = Redactor(os.environ).text("".join(self._job.log)).splitlines()[-3:]
        self._note(f"The preview of the base printed: {' '.join(reason)[-500:]}")
        return False

    def _create_stack(self, copy: Path) -> None:
        """Create a temporary stack. Its secrets get one made-up value, so it needs no passphrase."""
        self._state(copy).mkdir()
        file = copy / file_name(self._stack)
        if file.is_file():
            self._committed[file] = read_bytes(file)
            file.unlink()  # it may be a link that leads out of the copy
            file.write_bytes(self._committed[file])
            sources.forget_key(file)
        output_of(self._pulumi(copy, "stack", "select", "--create"))
        for key in sorted(sources.secrets(file)):
            output_of(
                self._pulumi(copy, "config", "set", "--secret", "--path", key, "https://secret.invalid")
            )

    def _judge_by_base(self) -> None:
        """Run the base's policies, too, if the change alters the policies or which of them apply.

        The exceptions are the change's own, because the report lists them.
        """
        of_stack = (file_name(self._stack), f"{policy_copy.FOLDER}/{self._stack}.json")
        is_known = any((self._base / name).exists() for name in of_stack)
        levels = self._levels(self._base if is_known else self._branch)
        edits = sources.policies(self._base, self._branch)
        is_same = all(edit.startswith(sources.EXCEPTIONS) for edit in edits)
        if (is_same and levels == self._levels(self._branch)) or not policy_copy.has_pack(self._base):
            return
        pack = self._branch / policy_copy.FOLDER
        pack.mkdir(exist_ok=True)
        aside = pack.rename(self._job.scratch / "policies-of-branch")
        shutil.copytree(self._base / policy_copy.FOLDER, pack, symlinks=True)
        with suppress(FileNotFoundError):
            shutil.copy(aside / "exceptions.json", pack)
        file = pack / f"{levels}.json"
        if not file.is_file():
            file = self._job.scratch / "levels.json"
            file.write_text('{"all": "mandatory"}', encoding="utf-8")
        self._preview(self._branch, "judged", **{_PACK: str(pack), _LEVELS: str(file)})
        shutil.rmtree(pack)
        aside.rename(pack)
        self._options.append(f"--judged={self._events('judged')}")

    def _preview_on_base(self) -> None:
        """Run the checks that compare with what is deployed, as if the base were."""
        stacks = (
            self._state(self._branch) / ".pulumi" / "stacks" / StackFiles(self._branch, self._stack).project
        )
        presumed.write_state(self._events("base"), stacks / f"{self._stack}.json")
        self._job.environment.pop(_LEVELS, None)
        self._preview(self._branch, "asked", **{_PACK: ""})
        self._options.append(f"--asked={self._events('asked')}")

    def _preview(self, copy: Path, name: str, **variables: str) -> CompletedProcess[str]:
        done = self._pulumi(copy, "preview", "--json", **variables)
        self._events(name).write_text(done.stdout, encoding="utf-8", errors="replace")
        return done

    def _pulumi(self, copy: Path, *words: str, **variables: str) -> CompletedProcess[str]:
        """Run Pulumi in a copy, on the shared state or on a temporary one."""
        variables["PULUMI_BACKEND_URL"] = self._backend or self._state(copy).as_uri()
        shared = self._job.environment.get("SHARED_PASSPHRASE")
        if passphrase := shared if self._backend else "of a preview that keeps nothing":
            variables["PULUMI_CONFIG_PASSPHRASE"] = passphrase
        stack = self._job.stack if self._backend else self._stack
        return self._job.run(copy, "pulumi", *words, "--non-interactive", "--stack", stack, **variables)

    def _levels(self, copy: Path) -> str:
        return sources.environment(copy / file_name(self._stack)) or self._stack

    def _state(self, copy: Path) -> Path:
        return self._job.scratch / ("base.state" if copy == self._base else "branch.state")

    def _events(self, name: str) -> Path:
        return self._job.scratch / f"{name}.jsonl"

    def _note(self, text: str) -> None:
        self._options.append(f"--note={text}")
