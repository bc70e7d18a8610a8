/** Returns the codes and names of the languages that the browser can name, sorted, and each name only once. */
export function namedLanguages(codes: string[], locale: string): { code: string; name: string }[] {
  const names = new Intl.DisplayNames([locale], { type: "language", fallback: "none" });
  const byName = new Map<string, string>();
  for (const code of codes) {
    const name = nameOf(code, names);
    if (name && name !== code && !byName.has(name)) byName.set(name, code);
  }
  return [...byName].map(([name, code]) => ({ code, name })).sort((a, b) => a.name.localeCompare(b.name, locale));
}

function nameOf(code: string, names: Intl.DisplayNames): string | undefined {
  try {
    return names.of(code);
  } catch {
    return undefined; // not a language tag
  }
}
