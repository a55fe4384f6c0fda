"""The servers from conda-forge that norn is compared or tested with. Their versions are pinned, since tests list what is meant to differ."""

import os

import steps

MINIO = "minio-server=2025.01.20.14.49.07"
# (title, package, program, the variable that names it to ci/process)
PEERS = (("Valkey 9.1", "valkey-server=9.1.0", "valkey-server", "NORN_VALKEY_9"),
         ("Redis 8.8", "redis-server=8.8.0", "redis-server", "NORN_REDIS_8"),
         ("MinIO", MINIO, "minio", "NORN_MINIO"))


def environment(run: steps.Run) -> dict[str, str]:
    """The paths of those that can be had, by their variables. Each other one counts as a skip."""
    folders = {peer: run.programs(f"the tests beside {peer[0]}", [peer[1]]) for peer in PEERS}
    paths = {variable: os.path.join(folder, program) for (_, _, program, variable), folder in folders.items() if folder}
    if "NORN_VALKEY_9" in paths:  # for the tests that take any Valkey
        paths["VALKEY_SERVER"] = os.environ.get("VALKEY_SERVER", paths["NORN_VALKEY_9"])
    return paths
