"""MinIO as a process, with one bucket and without any contact to the outside."""

import os
import socket
import subprocess

from harness import wait_for

KEY, SECRET = "norn-test", "norn-test-secret"
CREDENTIALS_FILE = f"[default]\naws_access_key_id = {KEY}\naws_secret_access_key = {SECRET}\n"


class Minio:
    """It serves the bucket `bucket`, and speaks TLS if `folder`/certs has private.key and public.crt."""

    def __init__(self, program: str, folder: str, host: str, port: int) -> None:
        def accepts() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex((host, port)) == 0
        os.makedirs(os.path.join(folder, "minio", "bucket"))
        variables = {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
                     "MINIO_CALLHOME_ENABLE": "off", "HOME": folder, "PATH": os.environ["PATH"]}
        with open(os.path.join(folder, "minio.log"), "wb") as log:
            self._process = subprocess.Popen([program, "server", "minio", "--address", f"{host}:{port}", "--certs-dir", "certs"], cwd=folder,
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=variables)
        try:
            wait_for(accepts, "MinIO listens", 120)
        except AssertionError:
            self.stop()
            raise

    def stop(self) -> None:
        self._process.kill()
        self._process.wait()
