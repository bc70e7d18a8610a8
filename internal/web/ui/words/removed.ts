import { addWords } from "../i18n.ts";
import en from "../locales/en/removed.json";

addWords(en);
