"""conda_forge.py against a stand-in for micromamba."""

import os
import tempfile
import unittest
from unittest import mock

import conda_forge


class Programs(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.dict(os.environ, PATH=self.folder, XDG_CACHE_HOME=self.folder))

    def micromamba(self, script):
        path = os.path.join(self.folder, "micromamba")
        with open(path, "w", encoding="ascii") as file:
            file.write(f"#!/bin/sh\n{script}\n")
        os.chmod(path, 0o755)

    def test_without_micromamba_it_says_so(self):
        with self.assertRaisesRegex(conda_forge.Unavailable, "micromamba is not there to install etcd=3"):
            conda_forge.programs(["etcd=3"])

    def test_a_failed_installation_is_tried_again_and_a_complete_one_is_not(self):
        self.micromamba('/bin/mkdir -p "$5/bin"; echo no such version >&2; exit 1')
        with self.assertRaisesRegex(conda_forge.Unavailable, "no such version"):
            conda_forge.programs(["etcd=3"])
        self.micromamba('/bin/mkdir -p "$5/bin"; : >"$5/bin/etcd"')
        self.assertEqual(os.listdir(conda_forge.programs(["etcd=3"])), ["etcd"])
        self.micromamba("exit 1")
        self.assertEqual(os.listdir(conda_forge.programs(["etcd=3"])), ["etcd"])
        with self.assertRaises(conda_forge.Unavailable):
            conda_forge.programs(["etcd=4"])
