"""Street scenes: a road between buildings and greenery, with vehicles, persons, poles and signs.

The scenes are viewed by a stereo rig on a flat road. Lateral positions are meters to the right of the camera, and
heights are meters above the road. The depth of an object is given by its disparity, which also determines its scale and
the row where it touches the road.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from supcore.data.synthetic.surfaces import (
    Blob,
    Paint,
    Plane,
    Polygon,
    Shape,
    Surface,
    frontal,
    random_paint,
    rectangle,
)

Point = tuple[float, float]  # (x, y) in px, or (lateral, height) in meters
Range = tuple[float, float]  # (start, end) in meters
CAMERA_HEIGHT = 1.6

ROAD, SIDEWALK, BUILDING, WALL, FENCE, POLE, LIGHT, SIGN, VEGETATION, TERRAIN = range(10)
SKY, PERSON, RIDER, CAR, TRUCK, BUS = range(10, 16)

SKY_DISPARITY = 0.013  # the disparity of the sky, as a fraction of the maximum disparity
NEAREST = 0.92  # the largest disparity of upright surfaces, as a fraction of the maximum
STEEPEST_SIDE = 0.4  # largest disparity change per column; side faces that are seen more obliquely are omitted
LANE = 3.4  # the width of a traffic lane, in meters

TILT = 0.2  # radians, largest rotation of textures
COLOR_JITTER = 0.05
CONTRAST = (0.25, 1.0)  # many real surfaces are weakly textured, which makes matching fragile


@dataclass(frozen=True)
class SurfaceStyle:
    """Texture families and mean RGB colors in [0, 1] to choose from, and a factor on the contrast."""

    families: tuple[str, ...]
    colors: tuple[tuple[float, float, float], ...]
    contrast: float = 1.0


# Colors resemble a street, but texture families are shared, so that texture alone does not identify a class.
_VEHICLE = SurfaceStyle(
    ("noise", "patches", "photo"),
    (
        (0.65, 0.25, 0.25),
        (0.25, 0.33, 0.6),
        (0.72, 0.72, 0.74),
        (0.3, 0.3, 0.32),
        (0.7, 0.6, 0.25),
        (0.3, 0.5, 0.45),
    ),
)
STYLES: dict[int | str, SurfaceStyle] = {
    ROAD: SurfaceStyle(("noise", "gravel"), ((0.38, 0.38, 0.4), (0.45, 0.44, 0.43)), contrast=0.55),
    SIDEWALK: SurfaceStyle(("gravel", "checks", "bricks", "noise"), ((0.6, 0.57, 0.55), (0.55, 0.5, 0.5))),
    BUILDING: SurfaceStyle(
        ("noise", "patches", "checks", "bricks", "photo"),
        ((0.6, 0.5, 0.42), (0.65, 0.62, 0.56), (0.55, 0.38, 0.33), (0.5, 0.52, 0.56)),
    ),
    WALL: SurfaceStyle(("bricks", "gravel", "noise"), ((0.55, 0.5, 0.46), (0.5, 0.42, 0.38))),
    FENCE: SurfaceStyle(("checks", "bricks", "patches"), ((0.5, 0.42, 0.32), (0.42, 0.44, 0.46))),
    POLE: SurfaceStyle(("noise", "gravel"), ((0.35, 0.36, 0.37), (0.55, 0.55, 0.55))),
    LIGHT: SurfaceStyle(("noise", "patches"), ((0.25, 0.25, 0.22),)),
    SIGN: SurfaceStyle(("patches", "checks", "photo"), ((0.7, 0.3, 0.28), (0.28, 0.4, 0.7), (0.72, 0.66, 0.3))),
    VEGETATION: SurfaceStyle(("grass", "noise", "patches"), ((0.27, 0.4, 0.22), (0.35, 0.45, 0.2), (0.22, 0.34, 0.24))),
    TERRAIN: SurfaceStyle(("grass", "gravel", "noise"), ((0.42, 0.48, 0.28), (0.5, 0.45, 0.33))),
    SKY: SurfaceStyle(("noise",), ((0.6, 0.7, 0.8), (0.72, 0.75, 0.78)), contrast=0.4),
    PERSON: SurfaceStyle(
        ("patches", "photo", "noise"), ((0.6, 0.3, 0.3), (0.3, 0.35, 0.55), (0.35, 0.32, 0.3), (0.6, 0.6, 0.5))
    ),
    CAR: _VEHICLE,
    TRUCK: _VEHICLE,
    BUS: _VEHICLE,
    # Object parts whose style differs from the style of their class.
    "marking": SurfaceStyle(("noise", "gravel"), ((0.75, 0.75, 0.73),)),
    "trunk": SurfaceStyle(("noise", "gravel"), ((0.36, 0.28, 0.22),)),
    "window": SurfaceStyle(("photo", "noise", "patches"), ((0.26, 0.29, 0.33),)),
    "tire": SurfaceStyle(("noise", "gravel"), ((0.22, 0.22, 0.22),)),
    "lamp": SurfaceStyle(("noise",), ((0.75, 0.3, 0.25), (0.35, 0.72, 0.4), (0.75, 0.65, 0.3))),
    "skin": SurfaceStyle(("noise",), ((0.7, 0.55, 0.45), (0.45, 0.33, 0.27))),
}


def street_paint(rng: np.random.Generator, plane: Plane, class_id: int, part: str | None) -> Paint:
    """Draw a random texture for a surface on ``plane``. ``part`` is a string key of :data:`STYLES`, or None."""
    style = STYLES[part or class_id]
    color = np.array(style.colors[rng.integers(len(style.colors))]) + rng.normal(0, COLOR_JITTER, 3)
    contrast = style.contrast * float(rng.uniform(*CONTRAST))
    return random_paint(rng, plane, families=style.families, color=color, contrast=contrast, rotation=TILT)


class _Scene:
    """The geometry of a stereo rig on a street, and the surfaces of the scene.

    Attributes:
        horizon: row of the horizon, px.
        center: column of the vanishing point, px.
        road_slope: increase of the road's disparity per row. In the bottom row, the road has 0.45 to 0.85 of the
            maximum disparity.
        focal_length: focal length of both cameras, px.
        max_disparity: upper limit of all disparities, px.
    """

    def __init__(self, rng: np.random.Generator, image_size: tuple[int, int], max_disparity: float) -> None:
        self.rng = rng
        self.height, self.width = image_size
        self.max_disparity = max_disparity
        self.horizon = self.uniform(0.36, 0.5) * self.height
        self.road_slope = self.uniform(0.45, 0.85) * max_disparity / (self.height - self.horizon)
        self.center = self.uniform(0.35, 0.65) * self.width
        self.focal_length = self.uniform(0.7, 1.1) * self.width
        self.surfaces: list[Surface] = []

    @property
    def baseline(self) -> float:
        """Distance between the cameras in meters."""
        return self.road_slope * CAMERA_HEIGHT

    def project(self, lateral: float, height: float, disparity: float) -> Point:
        """Project a point to its pixel coordinates (x, y) in the left view."""
        scale = disparity / self.baseline
        return self.center + lateral * scale, self.horizon + (CAMERA_HEIGHT - height) * scale

    def behind(self, disparity: float, distance: float) -> float:
        """Return the disparity of a point that is ``distance`` meters farther away than a point at ``disparity``."""
        return 1 / (1 / disparity + distance / (self.focal_length * self.baseline))

    def ground(self, height: float = 0.0) -> Plane:
        """Return the horizontal plane at ``height`` meters above the road."""
        slope = self.baseline / (CAMERA_HEIGHT - height)
        return Plane(0.0, slope, -slope * self.horizon)

    def side(self, lateral: float) -> Plane:
        """Return the vertical plane parallel to the street, ``lateral`` meters to the right of the camera."""
        slope = self.baseline / lateral
        return Plane(slope, 0.0, -slope * self.center)

    def outline(self, disparity: float, corners: Sequence[Point]) -> Polygon:
        """Project a convex polygon that faces the camera; ``corners`` are (lateral, height) in meters."""
        return Polygon([self.project(lateral, height, disparity) for lateral, height in corners])

    def flank(self, lateral: float, heights: Range, near: float, far: float) -> Polygon:
        """Project a vertical rectangle parallel to the street, between the disparities ``near`` and ``far``."""
        bottom, top = heights
        corners = ((bottom, near), (top, near), (top, far), (bottom, far))
        return Polygon([self.project(lateral, height, disparity) for height, disparity in corners])

    def strip(self, lateral: Range, near: float, far: float, height: float = 0.0) -> Polygon:
        """Project a horizontal rectangle at ``height``, between two lateral positions and two disparities."""
        left, right = lateral
        corners = ((left, near), (right, near), (right, far), (left, far))
        return Polygon([self.project(side, height, disparity) for side, disparity in corners])

    def uniform(self, low: float, high: float) -> float:
        return float(self.rng.uniform(low, high))

    def depth(self, low: float, high: float) -> float:
        """Draw a disparity log-uniformly between two fractions of the maximum, so that far objects are more common."""
        return self.max_disparity * float(np.exp(self.rng.uniform(np.log(low), np.log(high))))

    def add(self, class_id: int, plane: Plane, shape: Shape, part: str | None = None) -> None:
        self.surfaces.append(Surface(plane, shape, street_paint(self.rng, plane, class_id, part), class_id))

    def panel(
        self, class_id: int, disparity: float, lateral: Range, heights: Range, part: str | None = None, front: float = 1
    ) -> None:
        """Add a rectangle that faces the camera. ``front`` scales its disparity so that it covers another surface."""
        left, right = lateral
        bottom, top = heights
        corners = ((left, bottom), (right, bottom), (right, top), (left, top))
        self.add(class_id, frontal(front * disparity), self.outline(disparity, corners), part)

    def disc(
        self,
        class_id: int,
        disparity: float,
        middle: Point,
        radii: tuple[float, float],
        part: str | None = None,
        front: float = 1,
        waves: Sequence[tuple[int, float, float]] = (),
    ) -> None:
        """Add an ellipse or wavy blob that faces the camera, centered at (lateral, height), with radii in meters."""
        scale = disparity / self.baseline
        shape = Blob(self.project(*middle, disparity), (radii[0] * scale, radii[1] * scale), 0.0, waves)
        self.add(class_id, frontal(front * disparity), shape, part)

    def box(self, class_id: int, lateral: Range, heights: Range, near: float, far: float) -> None:
        """Add the front face of a box, and its side face if that is visible."""
        near = min(near, NEAREST * self.max_disparity)
        inner = min(lateral, key=abs)
        plane = self.side(inner)
        is_beside_camera = lateral[0] * lateral[1] > 0  # the sides of a box directly ahead are not visible
        if abs(plane.column_slope) < STEEPEST_SIDE and is_beside_camera:
            self.add(class_id, plane, self.flank(inner, heights, near, far))
        self.panel(class_id, near, lateral, heights)


def driving_surfaces(rng: np.random.Generator, image_size: tuple[int, int], max_disparity: float) -> list[Surface]:
    """Generate a street scene's surfaces, with left-view disparities between 0 and ``max_disparity`` (px)."""
    scene = _Scene(rng, image_size, max_disparity)
    half_road = scene.uniform(1.0, 2.0) * LANE
    _backdrop(scene)
    _road(scene, half_road)
    for side in (-1, 1):
        _roadside(scene, side, half_road)
    for _ in range(int(rng.integers(2, 6))):
        _car(scene, half_road)
    if rng.random() < 0.4:
        _truck_or_bus(scene, half_road)
    return scene.surfaces


def _around(middle: float, half_width: float) -> Range:
    return middle - half_width, middle + half_width


def _backdrop(scene: _Scene) -> None:
    """Add the sky, open ground up to the horizon, and distant buildings or vegetation."""
    width = scene.width
    bottom = scene.height + 1.0
    scene.add(SKY, frontal(SKY_DISPARITY * scene.max_disparity), rectangle(-width, -1.0, 3.0 * width, bottom))
    scene.add(TERRAIN, scene.ground(), rectangle(-width, scene.horizon, 3.0 * width, bottom))
    for _ in range(int(scene.rng.integers(1, 4))):
        far = scene.depth(0.03, 0.07)
        left = scene.uniform(-40, 30)
        kind = BUILDING if scene.rng.random() < 0.5 else VEGETATION
        scene.panel(kind, far, (left, left + scene.uniform(8, 25)), (0.0, scene.uniform(3, 12)))


def _road(scene: _Scene, half_road: float) -> None:
    """Add the road, with an edge line on each side and a dashed center line, all in one plane."""
    near = scene.max_disparity
    far = 0.01 * scene.max_disparity
    scene.add(ROAD, scene.ground(), scene.strip((-half_road, half_road), near, far))
    for edge in (-half_road + 0.3, half_road - 0.3):
        scene.add(ROAD, scene.ground(), scene.strip(_around(edge, 0.07), near, far), "marking")

    # Dashes of 2 m with gaps of 2 to 4 m, starting near the camera.
    dash_start = near
    while dash_start > 0.12 * near:
        dash_end = scene.behind(dash_start, 2.0)
        scene.add(ROAD, scene.ground(), scene.strip((-0.08, 0.08), dash_start, dash_end), "marking")
        dash_start = scene.behind(dash_end, scene.uniform(2.0, 4.0))


def _roadside(scene: _Scene, side: int, half_road: float) -> None:
    """Add one side of the street: a sidewalk, a row of buildings, hedges or walls, and trees, poles and persons."""
    rng = scene.rng
    curb = side * half_road
    building_line = side * (half_road + scene.uniform(1.5, 5.0))
    if rng.random() < 0.8:
        lateral = (min(curb, building_line), max(curb, building_line))
        sidewalk = scene.strip(lateral, scene.max_disparity, 0.01 * scene.max_disparity, height=0.15)
        scene.add(SIDEWALK, scene.ground(0.15), sidewalk)
    near = scene.depth(0.35, 0.9)
    for _ in range(int(rng.integers(2, 5))):
        far = scene.behind(near, scene.uniform(5, 18))
        _block(scene, building_line + side * scene.uniform(0, 2), near, far)
        near = scene.behind(far, scene.uniform(0, 6))
    for _ in range(int(rng.integers(1, 3))):
        _tree(scene, building_line - side * scene.uniform(0, 1))
    for _ in range(int(rng.integers(1, 3))):
        _pole(scene, curb + side * scene.uniform(0.3, 1.0), side)
    for _ in range(int(rng.integers(0, 3))):
        _person(scene, curb + side * scene.uniform(0.5, 3))


def _block(scene: _Scene, lateral: float, near: float, far: float) -> None:
    kind = int(scene.rng.choice((BUILDING, VEGETATION, WALL, FENCE), p=(0.6, 0.2, 0.1, 0.1)))
    lowest, highest = {BUILDING: (4, 14), VEGETATION: (1.5, 5), WALL: (1.2, 3), FENCE: (1, 2)}[kind]
    width = 10.0 if kind == BUILDING else 1.5
    outer = lateral + np.sign(lateral) * width
    top = scene.uniform(lowest, highest)
    scene.box(kind, (min(lateral, outer), max(lateral, outer)), (0.0, top), near, far)


def _tree(scene: _Scene, lateral: float) -> None:
    disparity = scene.depth(0.12, 0.7)
    radius = scene.uniform(1, 2.2)
    trunk_height = scene.uniform(1.5, 3)
    crown_height = trunk_height + radius  # height of the crown's center
    waves = [(lobes, scene.uniform(0.03, 0.12), scene.uniform(0, 2 * np.pi)) for lobes in (3, 5, 8)]
    scene.panel(VEGETATION, disparity, _around(lateral, 0.15), (0, crown_height), "trunk")
    radii = (radius, scene.uniform(0.9, 1.4) * radius)
    scene.disc(VEGETATION, disparity, (lateral, crown_height), radii, front=1.01, waves=waves)


def _pole(scene: _Scene, lateral: float, side: int) -> None:
    """Add a pole with a sign, a traffic light or a horizontal arm."""
    disparity = scene.depth(0.12, 0.85)
    top = scene.uniform(3, 6)
    half_width = scene.uniform(0.06, 0.14)
    scene.panel(POLE, disparity, _around(lateral, half_width), (0, top))

    attachment = scene.rng.integers(4)
    height = scene.uniform(2.2, 3.2)
    if attachment == 0:  # a round sign
        scene.disc(SIGN, disparity, (lateral, height), (0.4, 0.4), front=1.01)
    elif attachment == 1:  # a rectangular sign
        scene.panel(SIGN, disparity, _around(lateral, 0.5), (height, height + 0.7), front=1.01)
    elif attachment == 2:  # a traffic light with one lamp on
        scene.panel(LIGHT, disparity, _around(lateral, 0.2), (height, height + 1.0), front=1.01)
        lamp = (lateral, height + scene.uniform(0.2, 0.8))
        scene.disc(LIGHT, disparity, lamp, (0.13, 0.13), "lamp", front=1.01)
    else:  # an arm over the street
        end = lateral - side * 1.5
        scene.panel(POLE, disparity, (min(lateral, end), max(lateral, end)), (top - 0.15, top), front=1.01)


def _person(scene: _Scene, lateral: float) -> None:
    """Add a person: legs, torso and head in one plane that faces the camera."""
    disparity = scene.depth(0.15, 0.8)
    size = scene.uniform(0.8, 1.1)
    legs = ((lateral - 0.2, 0), (lateral + 0.2, 0), (lateral + 0.17, 0.9 * size), (lateral - 0.17, 0.9 * size))
    scene.add(PERSON, frontal(disparity), scene.outline(disparity, legs))
    scene.disc(PERSON, disparity, (lateral, 1.15 * size), (0.27, 0.38 * size))
    scene.disc(PERSON, disparity, (lateral, 1.62 * size), (0.12, 0.15), "skin")


def _car(scene: _Scene, half_road: float) -> None:
    """Add a car aligned with the street: a body, a narrower cabin with a window, and wheels."""
    disparity = scene.depth(0.12, 0.9)
    lateral = scene.uniform(-half_road, half_road)
    half_width = scene.uniform(0.8, 0.95)
    waist = scene.uniform(0.85, 1.0)  # height where the cabin begins
    top = scene.uniform(1.4, 1.8)
    scene.box(CAR, _around(lateral, half_width), (0.3, waist), disparity, scene.behind(disparity, 4.2))

    cabin_disparity = scene.behind(disparity, 0.3)
    cabin_end = scene.behind(cabin_disparity, 2.5)
    scene.box(CAR, _around(lateral, 0.8 * half_width), (waist, top), cabin_disparity, cabin_end)
    # The lateral coordinates of the window's corners are fractions of `half_width`.
    corners = ((-0.75, waist), (0.75, waist), (0.62, top - 0.12), (-0.62, top - 0.12))
    window = [(lateral + share * half_width, height) for share, height in corners]
    scene.add(CAR, frontal(cabin_disparity), scene.outline(cabin_disparity, window), "window")

    for wheel in (-0.75, 0.75):
        scene.panel(CAR, disparity, _around(lateral + wheel * half_width, 0.13), (0, 0.4), "tire")


def _truck_or_bus(scene: _Scene, half_road: float) -> None:
    disparity = scene.depth(0.12, 0.6)
    kind = TRUCK if scene.rng.random() < 0.5 else BUS
    lateral = float(scene.rng.choice((-0.5, 0.5))) * half_road
    left, right = _around(lateral, 1.25)
    scene.box(kind, (left, right), (0.4, scene.uniform(2.8, 3.8)), disparity, scene.behind(disparity, 8.0))
    scene.panel(kind, disparity, (left + 0.15, right - 0.15), (1.5, 2.4), "window")
    for middle in (left + 0.25, right - 0.25):
        scene.panel(kind, disparity, _around(middle, 0.2), (0, 0.6), "tire")
