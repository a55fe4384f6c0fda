"""The parts of references.py, which generates the manual's reference pages."""
