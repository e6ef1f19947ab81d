import { TZDate } from "@date-fns/tz";
import * as fns from "date-fns";
import { formatInTimeZone, fromZonedTime } from "date-fns-tz";
import dayjs from "dayjs";
import customParseFormat from "dayjs/plugin/customParseFormat";
import timezone from "dayjs/plugin/timezone";
import utc from "dayjs/plugin/utc";
import jsonata from "jsonata";
import { DateTime, Duration } from "luxon";
import { z } from "zod";

import { evaluator } from "./evaluate.js";

dayjs.extend(customParseFormat);
dayjs.extend(utc);
dayjs.extend(timezone);

const order = {
  id: "o-1",
  email: "ann@example.org",
  at: "2026-07-01T23:30:00Z",
  items: [
    { name: "pear", price: 1.25, quantity: 4 },
    { name: "Apple", price: 1234.5, quantity: 1 },
  ],
};

export const transform = evaluator({ DateTime, Duration, dayjs, fns, TZDate, formatInTimeZone, fromZonedTime, jsonata, z, order });
