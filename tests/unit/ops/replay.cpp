// Calls one kernel on a file that is mapped at a fixed address, so that pointers within it need no translation.
// Arguments: the file, its address, the name of the kernel, and its arguments except the slope.
#include <fcntl.h>
#include <unistd.h>

#include <map>
#include <string>

#include "convolution.cpp"

#define KERNEL(name) {#name, reinterpret_cast<void*>(supcore::name)}

int main(int count, char** words) {
  const std::map<std::string, void*> kernels{KERNEL(convolve), KERNEL(activation_gradient), KERNEL(distances),
                                             KERNEL(regress),  KERNEL(enlarge),             KERNEL(propagate)};
  const int file = open(words[1], O_RDWR);
  void* address = reinterpret_cast<void*>(std::stoull(words[2]));
  if (mmap(address, lseek(file, 0, SEEK_END), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0) != address) return 1;
  long n[10] = {};
  for (int i = 4; i < count; i++) n[i - 4] = std::stol(words[i]);
  // Integers and pointers are passed alike, and the one float has a register of its own.
  using Kernel = void (*)(long, long, long, long, long, long, long, long, long, long, float);
  reinterpret_cast<Kernel>(kernels.at(words[3]))(n[0], n[1], n[2], n[3], n[4], n[5], n[6], n[7], n[8], n[9], 0.f);
}
