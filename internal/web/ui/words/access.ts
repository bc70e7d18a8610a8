import { addWords } from "../i18n.ts";
import en from "../locales/en/access.json";

addWords(en);
