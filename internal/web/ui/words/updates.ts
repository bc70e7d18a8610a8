import { addWords } from "../i18n.ts";
import en from "../locales/en/updates.json";
import fr from "../locales/fr/updates.json";

addWords(en, fr);
