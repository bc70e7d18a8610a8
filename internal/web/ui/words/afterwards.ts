import { addWords } from "../i18n.ts";
import en from "../locales/en/afterwards.json";

addWords(en);
