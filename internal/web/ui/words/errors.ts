import { addWords } from "../i18n.ts";
import en from "../locales/en/errors.json";
import fr from "../locales/fr/errors.json";

addWords(en, fr);
