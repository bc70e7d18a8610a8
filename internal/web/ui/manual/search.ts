// Finds the manual's sections that have every word of a query.

export interface Section {
  url: string;
  /** The page's title, followed by the section's heading. */
  title: string;
  text: string;
  /** Design notes come after the guides. */
  guide: boolean;
}

const maxResults = 20;
const excerptLength = 180;

/** Ignores case and hyphens, so that "wifi" finds "Wi-Fi". */
const fold = (text: string): string => text.toLowerCase().replaceAll("-", "");

const wordsOf = (query: string): string[] => fold(query).match(/[\p{L}\p{N}_]+/gu) ?? [];

/** Returns 0 if a word is missing. The whole query in the title counts most, then a word there, and then its frequency. */
function score(section: Section, words: string[]): number {
  let total = words.length > 1 && fold(section.title).includes(words.join(" ")) ? 20 : 0;
  for (const word of words) {
    const inTitle = fold(section.title).includes(word);
    const occurrences = fold(section.text).split(word).length - 1;
    if (!inTitle && occurrences === 0) return 0;
    total += (inTitle ? 10 : 0) + Math.min(occurrences, 5);
  }
  return total;
}

/** Returns the best matches first. */
export function search(sections: Section[], query: string): Section[] {
  const words = wordsOf(query);
  return sections
    .map((section) => ({ section, score: score(section, words) }))
    .filter((match) => match.score > 0)
    .sort((a, b) => Number(b.section.guide) - Number(a.section.guide) || b.score - a.score)
    .slice(0, maxResults)
    .map((match) => match.section);
}

/** Returns the text from the first sentence that has one of the query's words. */
export function excerpt({ text }: Section, query: string): string {
  const sentences = text.replace(/\s+/g, " ").trim().split(". ");
  const first = sentences.findIndex((sentence) => wordsOf(query).some((word) => fold(sentence).includes(word)));
  const rest = sentences.slice(Math.max(first, 0)).join(". ");
  return rest.length > excerptLength ? `${rest.slice(0, excerptLength).replace(/ \S*$/, "")}…` : rest;
}
