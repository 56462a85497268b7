/* Chooses the one task of a job that opens all files of a source, if several find a reason to.
 *
 * The first to ask links STATE/surveys/SOURCE to a file with the number of the input that gave it the reason.
 * So every later attempt of that task wins too, and its findings are committed with it. */
#ifndef TRM_WORKERS_INPUT_SURVEY_CLAIM_H
#define TRM_WORKERS_INPUT_SURVEY_CLAIM_H

#include "workers/input/typed/format_file.h"

/* `file` is in the plan. Returns false only if another file of its source is known to have the claim. */
bool trm_survey_claim(const trm_format_context *context, uint32_t file);

#endif
