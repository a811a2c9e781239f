"""Draws a result of `./dev bench age` over the days of its clock."""

import argparse
import json
import pathlib

import matplotlib
from chart import STYLE, TEXT
from matplotlib.figure import Figure

# The ending of the figures' names, and their unit.
PANELS = {
    "Resident memory (MB)": ("resident_bytes", 1e6),
    "Space on the drives (MB)": ("drive_bytes", 1e6),
    "Metadata rows (thousands)": ("metadata_rows", 1e3),
    "CPU time for each commit (ms)": ("cpu_ms_per_commit", 1),
    "The table's space beside its data (MB)": ("bytes_beside_data", 1e6),
    "Largest metadata file (MB)": ("largest_metadata_file_bytes", 1e6),
}


def draw(rows: list[dict[str, float]]) -> Figure:
    figure = Figure(figsize=(9, 7.5), layout="constrained")
    for axes, (title, (ending, unit)) in zip(figure.subplots(3, 2, sharex=True).flat, PANELS.items(), strict=True):
        for name in (name for name in rows[-1] if name.endswith(ending)):
            axes.plot([row["day"] for row in rows], [row[name] / unit for row in rows], label=name.split(":")[0])
        axes.set_title(title, fontsize=11)
        axes.set_ylim(0, axes.get_ylim()[1] * 1.1)
        axes.grid(color=TEXT, alpha=0.25)
    figure.legend(*figure.axes[0].get_legend_handles_labels(), loc="outside upper right", ncols=3, frameon=False)
    figure.supxlabel("Days")
    return figure


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("result", type=pathlib.Path, help="the JSON file of the run")
    parser.add_argument("output", type=pathlib.Path, help="the SVG file to write")
    options = parser.parse_args()
    with matplotlib.rc_context(STYLE):
        rows = list(json.loads(options.result.read_text())["rows"].values())
        draw(rows).savefig(options.output, transparent=True, metadata={"Date": None})
    print(options.output)


main()
