// SPDX-License-Identifier: Apache-2.0
// Failed checks of a Result show its Fault.
#pragma once

#include <doctest/doctest.h>

#include "plugin/cni/core/fault.h"

template <class T>
struct doctest::StringMaker<weft::Result<T, weft::cni::Fault>> {
  static doctest::String convert(const weft::Result<T, weft::cni::Fault>& result) {
    return result ? "ok" : result.error().msg.c_str();
  }
};
