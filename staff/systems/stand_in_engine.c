// The `docker.exe` of `check_wine`. It has no volumes or images. `run` prints its arguments, and exits with 7.
#include <stdio.h>
#include <string.h>

int main(int count, char **words) {
    if (count < 3 || strcmp(words[2], "inspect") == 0) return 1;
    if (strcmp(words[1], "info") == 0) puts("linux");
    if (strcmp(words[1], "run") != 0) return 0;
    for (int at = 1; at < count; at++) printf("[%s] ", words[at]);
    return 7;
}
