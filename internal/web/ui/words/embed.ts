import { addWords } from "../i18n.ts";
import en from "../locales/en/embed.json";

addWords(en);
