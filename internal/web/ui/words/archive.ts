import { addWords } from "../i18n.ts";
import en from "../locales/en/archive.json";

addWords(en);
