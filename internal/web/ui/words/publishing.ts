import { addWords } from "../i18n.ts";
import en from "../locales/en/publishing.json";

addWords(en);
