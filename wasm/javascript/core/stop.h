#pragma once

/* stop ends the instance, and a script cannot catch that. The broker shows why as the reason. */
_Noreturn void stop(const char *why);
