"""How the tables of ci/bench and ci/compare print figures. A ratio is the quotient of two figures as they are printed, so that a reader
who divides them gets the same result."""

import math


def figure_text(value: float, digits: int = 3) -> str:
    """Returns `value` with so many significant digits. The digits before the point are never rounded away."""
    magnitude = math.floor(math.log10(abs(float(f"{value:.{digits}g}")))) if value else digits
    return f"{value:,.{max(0, digits - 1 - magnitude)}f}"


def ratio_text(figure: str, base: str) -> str:
    """Returns the quotient of two results of figure_text, or a dash if `base` is 0."""
    dividend, divisor = (float(text.replace(",", "")) for text in (figure, base))
    return f"{dividend / divisor:.2f}" if divisor else "-"
