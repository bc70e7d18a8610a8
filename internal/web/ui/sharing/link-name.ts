const maxLength = 32;

/** Returns the first words of a title as the name of a short link. The server removes the accents. */
export function linkName(title: string): string {
  const words = title.replace(/['’]/g, "").match(/[\p{L}\p{M}\p{N}]+/gu) ?? [];
  const name = words.join("-").toLowerCase();
  if (name.length <= maxLength) return name;
  const wordEnd = name.lastIndexOf("-", maxLength);
  return name.slice(0, wordEnd > maxLength / 2 ? wordEnd : maxLength);
}
