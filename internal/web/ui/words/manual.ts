import { addWords } from "../i18n.ts";
import en from "../locales/en/manual.json";

addWords(en);
