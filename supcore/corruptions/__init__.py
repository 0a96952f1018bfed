"""Image corruptions: the paper's corruptions, the fifteen of ImageNet-C, and simulated faults of sensors and rigs.

``registry`` lists the corruptions, and ``apply`` applies them to tensors. ``effects``, ``sensor`` and ``rig``
implement them. ``rig_faults`` defines the rig faults without importing OpenCV, so that a run can be planned quickly.

Names without a prefix are the corruptions in the SUP authors' code. That code lists an eleventh, ``impulse_noise``, but
does not implement it; use ``imagenet_c_impulse_noise`` instead. The authors' code needs ImageMagick for
``motion_blur``, and 256×640 images for ``pixelate``; this package accepts any size and does not need ImageMagick.

The names with ``imagenet_c_`` follow the ImageNet-C benchmark (Hendrycks and Dietterich, 2019) with its parameters,
with these differences:

- Images may have any size. Elastic deformations scale with the shorter side; all other lengths are in pixels. Zooms
  crop both sides in proportion, and fog is generated on a square: the longer side, rounded up to a power of two.
- Images are floating-point: an input is truncated to 8 bits only where a codec, Pillow, ImageMagick or the shuffling
  of pixels needs it, and a result is neither rounded to 8 bits nor stored as JPEG.
- ``frost`` draws a procedural texture, because we cannot distribute ImageNet-C's frost images. Results under ``frost``
  are therefore not comparable with those of other implementations.
- ``motion_blur`` and ``snow`` use our own motion blur, which matches ImageMagick's to within one gray level.
- Random numbers come from NumPy's current generators, so that noise has the same distribution but different values.

``imagenet_c_zoom_blur`` and ``imagenet_c_elastic_transform`` move pixels, so the ground truth is only approximate under
them. With independent random numbers for the two views, the elastic transform also breaks the rectification.

The names with ``sensor_`` add a gray pattern of 0.5, 1, 2 or 5 gray levels: the standard deviation of noise, or the
amplitude of a wave. Each view draws its own noise or phase. They are simulated, not measured on a camera.

The names with ``rig_`` simulate a rig whose right camera has lost its calibration. :func:`corrupt_pair` applies them
only to the right view. Their magnitudes are in pixels of the given image, in degrees, in percent or in stops.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
