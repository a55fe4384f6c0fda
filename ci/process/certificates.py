"""Certificates for tests, made by the openssl command in a folder of their own."""

import os
import ssl
import subprocess
from typing import Optional


def openssl(*words: str, folder: str) -> None:
    done = subprocess.run(["openssl", *words], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"openssl {' '.join(words)}: {done.stderr}")


class Certificates:
    """A CA (ca.crt) and what it signs: NAME.crt with NAME.key."""

    def __init__(self, folder: str) -> None:
        self.folder = folder
        os.makedirs(folder, exist_ok=True)
        self._key("ca")
        openssl("req", "-x509", "-new", "-key", "ca.key", "-subj", "/CN=a CA for tests", "-days", "365", "-out", "ca.crt", folder=folder)

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def _key(self, name: str) -> None:
        openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", f"{name}.key", folder=self.folder)

    def make(self, name: str, common_name: Optional[str] = None, uri: Optional[str] = None, days: int = 365) -> None:
        """A new key and certificate, also where there were some of that name; days: -1: it has expired."""
        self._key(name)
        with open(self.path(f"{name}.ext"), "w", encoding="utf-8") as out:
            out.write(f"subjectAltName=URI:{uri}\n" if uri else "basicConstraints=CA:FALSE\n")
        openssl("req", "-new", "-key", f"{name}.key", "-subj", f"/CN={common_name or name}", "-out", f"{name}.csr", folder=self.folder)
        openssl("x509", "-req", "-in", f"{name}.csr", "-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial", "-days", str(days),
                "-extfile", f"{name}.ext", "-out", f"{name}.crt", folder=self.folder)

    def flags(self, name: str, tls_port: int, **more: object) -> dict[str, str]:
        """Options of a server that uses them, also redis-server's."""
        return {"tls-port": str(tls_port), "tls-cert-file": self.path(f"{name}.crt"), "tls-key-file": self.path(f"{name}.key"),
                "tls-ca-cert-file": self.path("ca.crt"), **{key.replace("_", "-"): str(value) for key, value in more.items()}}

    def client(self, name: Optional[str] = None, version: Optional[ssl.TLSVersion] = None) -> ssl.SSLContext:
        """An ssl.SSLContext that trusts the CA and shows the certificate `name`."""
        context = ssl.create_default_context(cafile=self.path("ca.crt"))
        context.check_hostname = False
        if name:
            context.load_cert_chain(self.path(f"{name}.crt"), self.path(f"{name}.key"))
        if version:
            context.minimum_version = context.maximum_version = version
        return context

    def cli(self, name: str) -> list[str]:
        """Words for redis-cli and redis-benchmark."""
        return ["--tls", "--cacert", self.path("ca.crt"), "--cert", self.path(f"{name}.crt"), "--key", self.path(f"{name}.key")]
