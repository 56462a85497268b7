#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/gpu_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *const trm_gpu_variables[TRM_GPU_VARIABLES] = {[TRM_GPU_ROCR] = "ROCR_VISIBLE_DEVICES",
                                                          [TRM_GPU_CUDA] = "CUDA_VISIBLE_DEVICES",
                                                          [TRM_GPU_ZE] = "ZE_AFFINITY_MASK",
                                                          [TRM_GPU_HIP] = "HIP_VISIBLE_DEVICES",
                                                          [TRM_GPU_ORDINAL] = "GPU_DEVICE_ORDINAL"};

trm_gpu_list trm_gpu_list_read(const char *text)
{
    trm_gpu_list list = {.count = 0};
    while (text && list.count < TRM_GPUS_MAX) {
        text += strspn(text, " ");
        size_t len = strcspn(text, ",");
        if (!len || *text == '-' || strcmp(text, "NoDevFiles") == 0)
            break;
        list.item[list.count++] = (trm_gpu_item){text, len};
        text += len + (text[len] == ',');
    }
    return list;
}

trm_gpu_list trm_gpu_list_of_slurm(void)
{
    const char *text = getenv("SLURM_STEP_GPUS");
    if (!text)
        text = getenv("SLURM_JOB_GPUS");
    return trm_gpu_list_read(text);
}

unsigned trm_gpu_list_find(const trm_gpu_list *self, trm_gpu_item item)
{
    for (unsigned i = 0; i < self->count; i++)
        if (self->item[i].len == item.len && memcmp(self->item[i].text, item.text, item.len) == 0)
            return i;
    return TRM_GPU_NONE;
}

unsigned trm_gpu_list_common(const trm_gpu_list *self, const trm_gpu_list *other)
{
    unsigned count = 0;
    for (unsigned i = 0; i < other->count; i++)
        count += trm_gpu_list_find(self, other->item[i]) != TRM_GPU_NONE;
    return count;
}

unsigned trm_gpu_item_number(trm_gpu_item item)
{
    if (!item.len || strspn(item.text, "0123456789") != item.len)
        return TRM_GPU_NONE;
    unsigned long number = strtoul(item.text, NULL, 10);
    return number < TRM_GPU_NONE ? (unsigned)number : TRM_GPU_NONE;
}

void trm_gpu_list_put(char text[TRM_GPU_LIST_BYTES], trm_gpu_item item)
{
    size_t at = strlen(text);
    if (at + item.len + sizeof "," > TRM_GPU_LIST_BYTES)
        return;
    if (at)
        text[at++] = ',';
    memcpy(text + at, item.text, item.len);
    text[at + item.len] = 0;
}

void trm_gpu_list_put_number(char text[TRM_GPU_LIST_BYTES], unsigned number)
{
    char digits[16];
    int len = snprintf(digits, sizeof digits, "%u", number);
    trm_gpu_list_put(text, (trm_gpu_item){digits, (size_t)len});
}
