"""Installs the Helm chart on a real control plane of Kubernetes, hurts its pods under a client's load, and checks after each step that no
acknowledged write is lost. Prints each step's longest wait; the last line is `N passed, N failed`.

It needs root, for namespaces of its own, and micromamba, for the control plane. Exit code 77: this machine cannot run it.
"""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from typing import Any

CI = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path += [CI, os.path.join(CI, "process"), os.path.join(CI, "stages")]
import chart_checks
import conda_forge
import memory_limits
import peer_versions
import release_engines
import stories
import tree
import upgrade_stories
from control_plane import NAMESPACE, PACKAGES, ControlPlane
from helm_release import Release, Site
from kubelet import Kubelet
from pod_network import Services, make_bridge
from pod_runtime import Image

CANNOT_RUN = 77
Story = Callable[[Site, Any], Iterator[str]]
STORIES: dict[str, Story] = {story.__name__: story for story in
                             (chart_checks.chart, stories.quick, stories.server, stories.shard, stories.cluster, stories.endpoints,
                              stories.cache, stories.hosts, stories.extras, stories.limits, stories.archive,
                              upgrade_stories.server_upgrades, upgrade_stories.shard_upgrades, upgrade_stories.cluster_upgrades,
                              upgrade_stories.client_side_upgrades, upgrade_stories.failed_first_upgrades,
                              upgrade_stories.forced_first_upgrades)}
_UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


class Play:
    """One story, step by step."""

    def __init__(self, site: Site) -> None:
        self._site = site
        self._release: Release | None = None
        self.passed = 0

    def run(self, story: Story) -> bool:
        """Ends at the first failure."""
        steps = story(self._site, self._install)
        title: str | None = next(steps)
        try:
            while title is not None:
                began = time.monotonic()
                following = next(steps, None)
                figures = self._judge()
                print(f"   ok  {title:64} {time.monotonic() - began:5.1f} s{figures}", flush=True)
                self.passed += 1
                title = following
        except Exception:  # pylint: disable=broad-except
            print(f"FAIL: {story.__name__}\n   at: {title}\n{traceback.format_exc()}{self._release.describe() if self._release else ''}", flush=True)
            return False
        return True

    def clear_away(self) -> None:
        if self._release is not None:
            self._release.ledger.end()
            self._release.uninstall()
            self._site.plane.output("kubectl", "delete", "persistentvolumeclaims,secrets", f"--selector=app.kubernetes.io/instance={self._release.name}")

    def _install(self, *arguments: Any, **named: Any) -> Release:
        self._release = Release(self._site, *arguments, **named)
        return self._release

    def _judge(self) -> str:
        assert not self._site.kubelet.complaints, self._site.kubelet.complaints
        if self._release is None:
            return ""
        ledger = self._release.ledger
        ledger.await_writes()
        lost = ledger.lost()
        assert not lost, f"{len(lost)} acknowledged writes are lost: {lost[:10]}"
        figures = ledger.take_figures()
        return f"  {figures.writes:5} writes, 0 lost, {figures.retries:3} retries, longest wait {figures.longest_wait_s:5.2f} s"


def end_at_once(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    print("the stand-in has failed", flush=True)
    os._exit(1)


def last_release() -> tuple[str, str]:
    """Its version and commit."""
    return list(release_engines.releases(tree.ROOT).items())[-1]


def add_last_release(site: Site, image: Image, server: str) -> None:
    version, commit = last_release()
    archive = subprocess.run(["git", "-C", tree.ROOT, "archive", commit, "server/package"], capture_output=True, check=True).stdout
    subprocess.run(["tar", "-x", "-C", site.folder], input=archive, check=True)
    site.old_chart = os.path.join(site.folder, "server", "package", "helm")
    site.kubelet.images[f"norn:{version}"] = image.with_server(server, version)


def play(names: list[str], arguments: argparse.Namespace, out: str) -> int:
    """As process 1 of the new namespaces."""
    assert os.getpid() == 1
    threading.excepthook = end_at_once
    began = time.monotonic()
    os.umask(0o022)
    make_bridge()
    folder = os.path.join(out, "memory")
    os.mkdir(folder)
    for place in (folder, "/run"):  # `ip netns` writes to /run
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", place], check=True)
    plane = ControlPlane(arguments.inside, folder, out)
    plane.output("kubectl", "label", "namespace", NAMESPACE, *(f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")))
    image = Image(os.path.join(out, "image", "oci"), os.path.join(folder, "image"))
    site = Site(plane, Kubelet(plane, image, folder, out), Services(plane), folder, minio=arguments.minio)
    site.kubelet.cgroup = arguments.cgroup
    if not arguments.quick:  # it runs beside builds, whose writes would delay each sync
        site.kubelet.volumes = os.path.join(out, "volumes")
    if arguments.old_server:
        add_last_release(site, image, arguments.old_server)
    print(f"the control plane is up after {time.monotonic() - began:.0f} s; logs are in {out}", flush=True)
    passed, failed = 0, 0
    for name in names:
        print(f"{name}: {STORIES[name].__doc__}", flush=True)
        one = Play(site)
        failed = int(not one.run(STORIES[name]))
        passed += one.passed
        if failed:  # what it has left would fail the others
            break
        if name != names[-1]:
            one.clear_away()
    print(f"{passed} passed, {failed} failed", flush=True)
    return failed


def programs_here() -> str:
    """Raises Unavailable if this machine cannot run the trial."""
    if os.geteuid() != 0:
        raise conda_forge.Unavailable("only root can make the namespaces")
    probe = ("mount -t tmpfs tmpfs /run; ip netns add pod; ip link add name pods type bridge; ip link add name pod type veth peer name eth0 netns pod;"
             "nsenter --net=/run/netns/pod unshare --mount --uts --ipc --pid --fork --mount-proc setpriv --no-new-privs --reuid 999 true")
    done = subprocess.run([*_UNSHARE, "sh", "-ec", probe], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise conda_forge.Unavailable(f"the namespaces cannot be made: {done.stderr.strip()}")
    return conda_forge.programs(PACKAGES)


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/kubernetes", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="stories:\n" + "\n".join(f"  {name:20} {story.__doc__}" for name, story in STORIES.items()))
    parser.add_argument("--quick", action="store_true", help="the stories chart and quick (default: all but quick)")
    parser.add_argument("--only", action="append", choices=STORIES, metavar="STORY", help="this story (repeatable)")
    parser.add_argument("--server", metavar="PATH", help="this norn-server in the image (default: builds the release)")
    parser.add_argument("--old-server", metavar="PATH", help="the last release's norn-server, for the upgrades (default: builds it)")
    parser.add_argument("--name", help="keep the logs in build/kubernetes-NAME, so that several runs can go on at once")
    parser.add_argument("--can-run", action="store_true", help="only get the control plane, or say why it cannot run here")
    parser.add_argument("--inside", metavar="PROGRAMS", help=argparse.SUPPRESS)
    parser.add_argument("--minio", help=argparse.SUPPRESS)
    parser.add_argument("--cgroup", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    names = arguments.only or (["chart", "quick"] if arguments.quick else [name for name in STORIES if name != "quick"])
    out = os.path.join(tree.ROOT, "build", "kubernetes" + (f"-{arguments.name}" if arguments.name else ""))
    if arguments.inside:
        return play(names, arguments, out)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that subprocess.run kills its child
    try:
        programs = programs_here()
    except conda_forge.Unavailable as why:
        print(why)
        return CANNOT_RUN
    if arguments.can_run:
        return 0
    shutil.rmtree(out, ignore_errors=True)
    built = subprocess.run([os.path.join(CI, "image"), "--out", os.path.join(out, "image"), *(["--server", arguments.server] if arguments.server else [])],
                           check=False)
    if built.returncode != 0:
        return built.returncode
    inside = [*_UNSHARE, sys.executable, __file__, *sys.argv[1:], "--inside", programs]
    if not arguments.old_server and any(name.endswith("_upgrades") for name in names):
        inside += ["--old-server", release_engines.build(tree.ROOT, *last_release(), os.cpu_count() or 1, release_engines.SERVER)]
    if "archive" in names:
        inside += ["--minio", os.path.join(conda_forge.programs([peer_versions.MINIO]), "minio")]
    with memory_limits.parent_group() as cgroup:
        if not cgroup:
            print("this machine grants no memory cgroup: the pods have no limits", flush=True)
        try:
            return subprocess.run([*inside, "--cgroup", cgroup], check=False).returncode
        finally:
            shutil.rmtree(os.path.join(out, "volumes"), ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
