// SPDX-License-Identifier: Apache-2.0
// usage: lookup COUNT NAME...
// Looks each name up COUNT times with the C library, and prints NAME=ADDRESS with the first IPv4
// address, or NAME=- if any lookup fails.
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>

int main(int count, char** arguments) {
  for (int at = 2; at < count; ++at) {
    char text[INET_ADDRSTRLEN] = "-";
    int failed = 0;
    for (int left = atoi(arguments[1]); left > 0 && !failed; --left) {
      struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
      failed = getaddrinfo(arguments[at], NULL, &hints, &found) != 0;
      for (struct addrinfo* one = found; one != NULL; one = one->ai_next) {
        if (one->ai_family != AF_INET) continue;
        inet_ntop(AF_INET, &((struct sockaddr_in*)one->ai_addr)->sin_addr, text, sizeof text);
        break;
      }
      if (!failed) freeaddrinfo(found);
    }
    printf("%s=%s\n", arguments[at], failed ? "-" : text);
  }
  return 0;
}
