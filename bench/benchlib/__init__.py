"""The code that the benchmarks share. docs/reference/performance.md describes the common method."""
