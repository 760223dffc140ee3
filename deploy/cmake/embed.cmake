# orlop_embeds(SOURCE): call it for each source file that uses #embed.
# Debian's ccache does not notice when an embedded file changes. Any -Xpreprocessor makes it hash the preprocessor's output instead.
function(orlop_embeds source)
  if(CMAKE_C_COMPILER_LAUNCHER)
    set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -Xpreprocessor -DORLOP_EMBEDS)
  endif()
endfunction()
