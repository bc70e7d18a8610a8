// Names the item of a check's result, such as a restream target or a language.
import { languageName } from "./captions.ts";
import { t } from "./i18n.ts";

/** @param topic a check's name or a problem's code */
export function itemName(topic: string, label: string): string {
  if (!/^(interpreter|language|caption)/.test(topic)) return label;
  const name = label === "room" ? t("problem.item.room") : languageName(label);
  return name.charAt(0).toLocaleUpperCase() + name.slice(1);
}
