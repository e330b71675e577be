"""Makes a state in a folder readable again after Pulumi was killed while it saved it.

Each save empties and rewrites `STACK.json.attrs`. While that file is empty, every command fails, even
`pulumi cancel`. It holds nothing of the state, and Pulumi does without it. So it can also be removed while
another run is about to fill it.
"""

from contextlib import suppress

from messaging.workspace.backends import FOLDER, Backends, folder_of


def clear(available: Backends) -> None:
    """Removes the empty `.attrs` files beside the project's states."""
    for backend in {available.checkout, available.chosen}:
        if backend.startswith(FOLDER):
            # The CLI itself reports a folder that cannot be used, such as an unknown user's home.
            with suppress(OSError, RuntimeError):
                for file in (folder_of(backend) / "stacks" / available.project).glob("*.attrs"):
                    if file.stat().st_size == 0:
                        file.unlink()
