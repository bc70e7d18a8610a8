import { addWords } from "../i18n.ts";
import en from "../locales/en/suspended.json";

addWords(en);
