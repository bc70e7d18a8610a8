// Generated cover art: a sun over waves, whose colors and shapes follow from a name.
import { svg } from "../dom.ts";
import { numbersOf } from "../school.ts";

export function art(name: string): SVGElement {
  const random = numbersOf(name);
  const hue = random() * 360;
  const color = (shift: number, lightness: number) => `hsl(${hue + shift} 65% ${lightness}%)`;
  const center = { cx: `${25 + random() * 50}`, cy: `${28 + random() * 18}` };
  const rings = [120, 58, 42, 28, 15].map((r, i) =>
    svg("circle", { ...center, r: `${r}`, fill: color(i * 12, 46 + i * 11) }),
  );
  const waves = [58, 70, 83].map((y, i) => {
    const d = `M${-random() * 80} ${y}q25 ${-8 - random() * 12} 50 0t50 0 50 0 50 0V100H-80Z`;
    return svg("path", { d, fill: color(-15 - i * 14, 36 - i * 10) });
  });
  return svg(
    "svg",
    { viewBox: "0 0 100 100", preserveAspectRatio: "xMidYMid slice", "aria-hidden": "true" },
    ...rings,
    ...waves,
  );
}

export function siteLogo(): string | undefined {
  return document.querySelector<HTMLLinkElement>('link[rel="apple-touch-icon"]')?.href;
}
