import { addWords } from "../i18n.ts";
import en from "../locales/en/storage.json";

addWords(en);
