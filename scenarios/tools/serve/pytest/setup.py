"""For pip. This is no pyproject.toml, since every *.toml under scenarios/ is a story."""

from setuptools import setup  # type: ignore[import]

setup(name="pytest-norn", version="1.0", description="A simulated norn cluster for each test", python_requires=">=3.9",
      install_requires=["pytest>=7"], py_modules=["pytest_norn"], entry_points={"pytest11": ["pytest_norn = pytest_norn"]})
