"""A Docker client whose engine has no images, and whose pulls fail."""

import docker.errors
import requests

DISK_FULL = [{"status": "Downloading"}, {"error": "no space left on device"}]


class WithoutImages:
    """Answers each pull with `answer`: the lines of its progress, or an error to raise."""

    def __init__(self, answer):
        self.answer = answer

    def inspect_image(self, _):
        response = requests.Response()
        response.status_code = 404
        raise docker.errors.ImageNotFound("no such image", response=response)

    def pull(self, _image, **_):
        if isinstance(self.answer, Exception):
            raise self.answer
        return iter(self.answer)
